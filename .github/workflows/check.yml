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
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # The released versions are built from the history.
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
      # Network namespaces and packages need root.
      - run: sudo env "PATH=$PATH" .ci/run
  # The README's two commands, as a newcomer runs them. Tests that need Linux or root are skipped.
  macos:
    runs-on: macos-15
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - name: Start and stop the agent
        run: |
          npx -y deno@2.9.9 task start &
          agent=$!
          for _ in {1..300}; do
            kill -0 "$agent"
            dist/serf members >/dev/null 2>&1 && break
            sleep 1
          done
          dist/serf members | grep alive
          dist/serf leave
          wait "$agent"
      - run: npx -y deno@2.9.9 task ok
