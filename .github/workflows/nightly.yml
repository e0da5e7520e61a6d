# The full tier of .ci/run, which runs every night with new seeds, and before a release with a fixed seed.
name: nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
  workflow_call:
    inputs:
      seed:
        description: The value of TEST_SEED. If it is empty, .ci/run picks a new seed.
        type: string
        default: ""
permissions:
  contents: read
jobs:
  full:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # The released versions are built from the history.
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
      # Network namespaces and packages need root. sudo drops the environment.
      - run: sudo env "PATH=$PATH" "TEST_SEED=$TEST_SEED" .ci/run --full
        env:
          TEST_SEED: ${{ inputs.seed }}
