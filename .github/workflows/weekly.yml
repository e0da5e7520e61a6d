# Tests against HashiCorp's newest release. The full tier tests a pinned one, so that a new release can't block ours.
# After a new release has passed, pin it in scripts/check/install_published.sh, and update the versions in the manual.
name: weekly
on:
  schedule:
    - cron: "43 5 * * 1"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  published:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # The released versions are built from the history.
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
      # Network namespaces and packages need root.
      - run: sudo env "PATH=$PATH" HASHICORP_VERSION=latest .ci/run --full published
