# A tag such as v1.2.3 makes a release: the full tier of .ci/run passes, and each executable is built and tested on its own
# system. If anything fails, there is no release. .ci/run checks this file with actionlint only, because it has no macOS,
# no Windows and none of GitHub's services.
#
# A manual run is a rehearsal: it builds and tests everything, and publishes nothing.
name: release
on:
  push:
    tags: ["v*"]
  workflow_dispatch:
permissions:
  contents: read
env:
  NO_COLOR: 1
  # The executables contain this runtime. To choose another one, set the repository variable.
  RELEASE_DENO_VERSION: ${{ vars.RELEASE_DENO_VERSION || '2.9.9' }}
defaults:
  run:
    shell: bash
jobs:
  notes:
    runs-on: ubuntu-24.04
    outputs:
      version: ${{ steps.version.outputs.version }}
    steps:
      - uses: actions/checkout@v7
      - id: version
        run: echo "version=$(jq --raw-output .version deno.json)" >>"$GITHUB_OUTPUT"
      - name: The tag is the version, and the changelog has its date
        if: github.event_name == 'push'
        run: |
          grep -F "RELEASE = \"${GITHUB_REF_NAME#v}\"" lib/version.ts
          grep "^## ${GITHUB_REF_NAME#v} - [0-9]" CHANGELOG.md
      - name: Write the release notes, and show them in the run's summary
        run: |
          npx -y deno@2.9.9 run --allow-read scripts/build/release_notes.ts "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" |
            tee notes.md >>"$GITHUB_STEP_SUMMARY"
      - uses: actions/upload-artifact@v7
        with:
          name: notes
          path: notes.md
  full:
    uses: ./.github/workflows/nightly.yml
    with:
      seed: "1" # A new seed could fail a release because of a rare fault that earlier releases have too.
  notices:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - uses: denoland/setup-deno@v2
        with:
          deno-version: ${{ env.RELEASE_DENO_VERSION }}
      - run: cargo install --locked --features cli cargo-about@0.9.3
      - name: Collect the license texts of the runtime
        run: deno task notices --crate-version="$CRATE_VERSION"
        env:
          # Set this variable only while the crate of that Deno version is not published.
          CRATE_VERSION: ${{ vars.NOTICES_CRATE_VERSION }}
      - uses: actions/upload-artifact@v7
        with:
          name: notices
          path: packaging/THIRD_PARTY_LICENSES.runtime
          if-no-files-found: error
  build:
    needs: [notes, notices]
    strategy:
      fail-fast: false
      matrix:
        include:
          - { runner: ubuntu-24.04, target: x86_64-unknown-linux-gnu }
          - { runner: ubuntu-24.04-arm, target: aarch64-unknown-linux-gnu }
          - { runner: macos-15, target: aarch64-apple-darwin }
          - { runner: macos-15-intel, target: x86_64-apple-darwin }
          - { runner: windows-2022, target: x86_64-pc-windows-msvc }
          - { runner: windows-11-arm, target: aarch64-pc-windows-msvc }
    runs-on: ${{ matrix.runner }}
    # Deno's support for it is new. If this job fails, the release lacks only its zip.
    continue-on-error: ${{ matrix.target == 'aarch64-pc-windows-msvc' }}
    timeout-minutes: 90
    env:
      TARGET: ${{ matrix.target }}
      VERSION: ${{ needs.notes.outputs.version }}
      DEBFULLNAME: ${{ vars.DEBFULLNAME || github.repository_owner }}
      DEBEMAIL: ${{ vars.DEBEMAIL || format('{0}@users.noreply.github.com', github.repository_owner) }}
    steps:
      - uses: actions/checkout@v7
      - uses: denoland/setup-deno@v2
        with:
          deno-version: ${{ env.RELEASE_DENO_VERSION }}
      - if: runner.os == 'Linux'
        run: sudo apt-get update -qq && sudo apt-get install -y rpm
      - uses: actions/download-artifact@v8
        with:
          name: notices
          path: packaging
      # This step skips the static archives, which come from the job `static`.
      - name: Build, pack
        run: deno task release --no-fallback --require-notices "$TARGET"
      - name: Test the engine
        run: >
          deno test --no-check --quiet --parallel --allow-all --ignore='tests/**/*_long_test.ts'
          tests/golden tests/scenario tests/unit/{base,wire,memberlist,serf}
      - name: An agent starts, answers and leaves; the start-up time of a command
        run: |
          serf=$(ls "$PWD/dist/targets/$TARGET"/serf*)
          "$serf" agent -bind=127.0.0.1 &
          for _ in {1..30}; do "$serf" members && break; sleep 1; done
          TIMEFORMAT="100 runs of 'serf members' took %R s"
          time for _ in {1..100}; do "$serf" members >/dev/null; done
          "$serf" leave
          wait $!
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - name: The npm package runs
        run: |
          npm pack --pack-destination="$RUNNER_TEMP"
          cd "$RUNNER_TEMP"
          npm install --prefix=. ./serf-agent-*.tgz
          node_modules/.bin/serf version
      # The other tests need addresses such as 127.0.0.2, which only Linux has. They run without root here; the job
      # `full` has those that need it. HashiCorp's package is only unpacked, because its service would take port 7946.
      - name: Test the executable
        if: runner.os == 'Linux'
        run: |
          (cd "$RUNNER_TEMP" && apt-get download serf && dpkg-deb --extract serf_*.deb hashicorp)
          export HASHICORP_SERF="$RUNNER_TEMP/hashicorp/usr/bin/serf"
          SERF_BINARY="$PWD/dist/targets/$TARGET/serf" deno task test:binary
          SERF_BINARY="$PWD/dist/targets/$TARGET/serf" deno task test:ui
      - name: Build the container image
        if: runner.os == 'Linux'
        run: |
          architecture=$(dpkg --print-architecture)
          cp "dist/targets/$TARGET/serf" dist/serf
          docker build --file=packaging/Dockerfile --tag="serf:$architecture" .
          docker run --rm "serf:$architecture" version
          docker run --rm --entrypoint=cat "serf:$architecture" /usr/share/doc/serf/THIRD_PARTY_LICENSES.runtime |
            cmp - packaging/THIRD_PARTY_LICENSES.runtime
          docker save "serf:$architecture" | gzip >"dist/release/serf_${VERSION}_image_$architecture.tar.gz"
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.target }}
          path: |
            dist/release/*.zip
            dist/release/*.tar.gz
            dist/release/*.tar.xz
            dist/release/*.deb
            dist/release/*.rpm
            dist/release/install.sh
            dist/release/*.tgz
          if-no-files-found: error
  static:
    needs: notices
    strategy:
      fail-fast: false
      matrix:
        include:
          - { runner: ubuntu-24.04, target: x86_64-unknown-linux-gnu }
          - { runner: ubuntu-24.04-arm, target: aarch64-unknown-linux-gnu }
    runs-on: ${{ matrix.runner }}
    # If the arm64 job fails, the release lacks only its two archives.
    continue-on-error: ${{ matrix.target == 'aarch64-unknown-linux-gnu' }}
    timeout-minutes: 90
    env:
      TARGET: ${{ matrix.target }}
    steps:
      - uses: actions/checkout@v7
      - uses: denoland/setup-deno@v2
        with:
          deno-version: ${{ env.RELEASE_DENO_VERSION }}
      - uses: actions/download-artifact@v8
        with:
          name: notices
          path: packaging
      - name: Build and pack with Debian 12's glibc
        run: |
          docker run --rm --volume="$PWD:/serf" --workdir=/serf --volume="$(command -v deno):/usr/bin/deno:ro" \
            debian:12 sh -ec '
              sed -i "s/^Types: deb$/Types: deb deb-src/" /etc/apt/sources.list.d/debian.sources
              apt-get update -qq
              apt-get install -y -qq --no-install-recommends gcc libc6-dev git ca-certificates
              git config --global safe.directory /serf
              deno run --allow-all scripts/build/release_static.ts'
          sudo chown -R "$USER" .
      - name: Test the executable
        run: |
          (cd "$RUNNER_TEMP" && sudo apt-get update -qq && apt-get download serf && dpkg-deb --extract serf_*.deb hashicorp)
          export HASHICORP_SERF="$RUNNER_TEMP/hashicorp/usr/bin/serf"
          SERF_BINARY="$PWD/dist/static/$TARGET/serf" deno task test:binary
          SERF_BINARY="$PWD/dist/static/$TARGET/serf" deno task test:ui
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.target }}-static
          path: dist/release/*.tar.gz
          if-no-files-found: error
  checksums:
    needs: [notes, notices, build, static]
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/download-artifact@v8
        with:
          # After "Re-run failed jobs", this job's own artifact from the earlier attempt still exists.
          pattern: "!release"
          path: files
          merge-multiple: true
      - run: mv files/notes.md . && rm files/THIRD_PARTY_LICENSES.runtime && cd files && sha256sum -- * >SHA256SUMS
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: |
            files
            notes.md
          if-no-files-found: error
  publish:
    if: github.event_name == 'push'
    needs: [notes, full, notices, build, static, checksums]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      packages: write
      id-token: write
      attestations: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
      # Most of GitHub's plans have attestations only for public repositories.
      - uses: actions/attest-build-provenance@v4
        if: github.event.repository.visibility == 'public'
        with:
          subject-checksums: files/SHA256SUMS
      - name: Push the container image
        run: |
          image="ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}"
          docker login ghcr.io --username="$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          for architecture in amd64 arm64; do
            docker load --input="files/serf_${GITHUB_REF_NAME#v}_image_$architecture.tar.gz"
            docker tag "serf:$architecture" "$image-$architecture"
            docker push "$image-$architecture"
          done
          docker buildx imagetools create --tag="$image" "$image-amd64" "$image-arm64"
        env:
          GH_TOKEN: ${{ github.token }}
      - run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --verify-tag --notes-file notes.md files/*
        env:
          GH_TOKEN: ${{ github.token }}
