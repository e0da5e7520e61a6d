# Each change passes the quick tier of .ci/run, which installs what it needs. nightly.yml has the full tier.
name: check
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # The released versions are built from the history.
      - uses: mamba-org/setup-micromamba@v3
      # Network namespaces and packages need root.
      - run: sudo env "PATH=$PATH" .ci/run
