name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  ci:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    env:
      # Pull requests get the quick checks, and main all.
      TIER: ${{ github.event_name == 'push' && 'all' || '' }}
    steps:
      - uses: actions/checkout@v4
        # The steps `upgrade` and `releases` build earlier commits.
        with: { fetch-depth: 0 }
      # Tests install servers from Debian's packages, so they run in a Debian container. They also start containers and look
      # at them from outside, so this one shares Docker, network and processes with the machine.
      - run: >
          docker run --rm --privileged --network host --pid host
          --volume /var/run/docker.sock:/var/run/docker.sock --volume "$PWD:$PWD" --workdir "$PWD"
          rust:1.95-bookworm
          bash -c "git config --global safe.directory '*' && rustup component add clippy rustfmt && .ci/run $TIER"
