# Every push and pull request: .ci/run on Linux, and the README's three commands on macOS and Windows.
name: ci
on:
  push:
    # Tags are tested by release.yml.
    branches: ["**"]
  pull_request:
permissions:
  contents: read
concurrency:
  # A pull request's new commit cancels the run for its previous commit. Runs for pushes are never cancelled.
  group: ci-${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: true

jobs:
  linux:
    runs-on: ubuntu-24.04
    # As root on Debian, .ci/run installs the programs that some tests need.
    container:
      image: node:26-bookworm
      # Without an init process, stopped servers stay zombies, and the tests mistake them for running processes.
      # The tests of full disks and of IPv6 mount volumes and create namespaces.
      options: --init --privileged
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
          # The upgrade tests build the previous release.
          fetch-depth: 0
      # The checkout isn't owned by the container's user.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run

  readme:
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    defaults:
      run:
        working-directory: My Projécts/helios-raft
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
          # Users' paths have spaces and accents.
          path: My Projécts/helios-raft
      - uses: actions/setup-node@2028fbc5c25fe9cf00d9f06a71cc4710d4507903 # v6.0.0
        with:
          node-version: 26
          package-manager-cache: false
      # No install step: the first command must do that itself.
      - run: npm run demo
      - run: npm test
        if: ${{ !cancelled() }}
      - run: npm run pack:library
        if: ${{ !cancelled() }}
