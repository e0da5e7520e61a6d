# The full tier of .ci/run, with new seeds in each run. It runs every night, and before a release.
name: nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
  workflow_call:
permissions:
  contents: read
jobs:
  full:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # The released versions are built from the history.
      - uses: mamba-org/setup-micromamba@v3
      # Network namespaces and packages need root.
      - run: sudo env "PATH=$PATH" .ci/run --full
