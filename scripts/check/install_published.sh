#!/usr/bin/env bash
# Installs HashiCorp's current release and published RPC clients in a directory, for the tests in tests/published.
# Needs micromamba, which provides Go and Python, and npm. Set HASHICORP_VERSION to test another release, or `latest`.
#
#     scripts/check/install_published.sh DIRECTORY
set -euo pipefail
directory=$(realpath -m "${1:?Name a directory to install the programs in}")
version=${HASHICORP_VERSION:-v0.11.0}
clients=$(realpath "$(dirname "$0")/../../tests/published/clients")

[ -x "$directory/env/bin/go" ] ||
  micromamba create -y -q -p "$directory/env" -c conda-forge go-nocgo python=3.15 pip >/dev/null
export PATH=$directory/env/bin:$PATH

npm install --prefix="$directory" --ignore-scripts --no-audit --no-fund --loglevel=error \
  node-serf@2.0.0 msgpack-lite@0.1.27 serf-rpc@0.2.1

# Both clients expect msgpack to return bytes, which it stopped doing in 1.0. serfclient imports pkg_resources, which
# newer setuptools lack. asyncserf needs async_generator without declaring it, and functions that anyio 4 removed.
python -m pip install --quiet --root-user-action=ignore \
  serfclient==1.2.0 asyncserf==0.21.1 msgpack==0.6.2 setuptools==80.9.0 anyio==3.7.1 async_generator==1.10

# The go command downloads this version, or a newer one if a future release needs it.
export GOTOOLCHAIN=go1.27.5+auto GOBIN=$directory/bin
unset GOROOT
go install -ldflags='-s -w' "github.com/hashicorp/serf/cmd/serf@$version"
module=$(mktemp -d)
trap 'rm -rf "$module"' EXIT
cd "$module"
cp "$clients/hashicorp_client.go" .
go mod init hashicorp_client
go get "github.com/hashicorp/serf/client@$version"
go install .
# `serf version` prints an outdated number.
go version -m "$GOBIN/serf" | grep -E 'hashicorp/(serf|memberlist)\s'
