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

env:
  RUSTUP_TOOLCHAIN: "1.95"

jobs:
  # The first answer to a pull request. The runs on main fill the cache.
  quick:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      - uses: Swatinem/rust-cache@v2
      - run: .ci/run format lint same-build
      - run: cargo test --locked -p symphony-raft

  macos:
    runs-on: macos-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - uses: Swatinem/rust-cache@v2
      - run: cargo run --locked -- dev --once
      - run: ulimit -n 4096 && cargo test --locked --workspace --no-fail-fast

  ci:
    runs-on: ubuntu-latest
    timeout-minutes: 360
    env:
      # Pull requests get the quick checks, and main all.
      TIER: ${{ github.event_name == 'push' && 'all' || '' }}
    steps:
      - uses: actions/checkout@v4
        # The steps `upgrade` and `releases` build earlier commits.
        with: { fetch-depth: 0 }
      # Some tools of the checks come from conda-forge.
      - uses: mamba-org/setup-micromamba@v2
      # Tests install servers from Debian's packages, so they run in a Debian container. They also start containers and look
      # at them from outside, so this one shares Docker, network and processes with the machine.
      - run: >
          docker run --rm --privileged --network host --pid host
          --volume /var/run/docker.sock:/var/run/docker.sock --volume "$PWD:$PWD" --workdir "$PWD"
          --volume "$(command -v micromamba):/usr/local/bin/micromamba:ro"
          rust:1.95-bookworm
          bash -c "git config --global safe.directory '*' && rustup component add clippy rustfmt && .ci/run $TIER"
      - if: failure()
        uses: actions/upload-artifact@v4
        with: { name: logs, path: target/ci }
