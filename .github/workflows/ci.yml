# A push or pull request runs test:all, in three shards. The nightly run adds the long and the
# Compose tests, the tests with a lagging follower, the simulator and the model, with random seeds.
# A manual run and a release add them too.
name: ci
on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:
    inputs:
      seed:
        description: The TEST_SEED of a run to replay, or random
        default: random
  workflow_call:
    inputs:
      artifact:
        description: The artifact whose kvnode-linux-x64 the tests run, instead of a new build
        type: string
        required: true

permissions:
  contents: read

env:
  TEST_SEED: ${{ inputs.seed || github.event_name == 'schedule' && 'random' || '1' }}
  TEST_EXECUTABLE: ${{ inputs.artifact && 'dist/release/kvnode-linux-x64' || '' }}

jobs:
  linux:
    strategy:
      fail-fast: false
      matrix:
        run:
          # The first shard also runs the static checks and the audit.
          - { script: "test:all", minutes: 60, shard: 1/3 }
          - { script: "test:all", minutes: 60, shard: 2/3 }
          - { script: "test:all", minutes: 60, shard: 3/3 }
          - { script: "test:lag", minutes: 180 }
          # The long tier takes several hours, and GitHub ends a job after six.
          - { script: "test:long", minutes: 360, shard: 1/4 }
          - { script: "test:long", minutes: 360, shard: 2/4 }
          - { script: "test:long", minutes: 360, shard: 3/4 }
          - { script: "test:long", minutes: 360, shard: 4/4 }
        everything:
          - ${{ github.ref_type == 'tag' || !contains(fromJSON('["push", "pull_request"]'), github.event_name) }}
        exclude:
          - { run: { script: "test:long" }, everything: false }
          - { run: { script: "test:lag" }, everything: false }
    runs-on: ubuntu-latest
    # The privileges are for the tests that mount disks and create namespaces.
    container:
      image: node:26-bookworm
      options: --init --privileged --shm-size 2g
    timeout-minutes: ${{ matrix.run.minutes }}
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      # Git refuses a checkout that belongs to another user.
      - run: chown -R root:root .
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      # The install tests use --strict-allow-scripts, which the image's npm 10 lacks.
      - run: npm install --global npm@11
      - uses: actions/download-artifact@v7
        if: inputs.artifact
        with:
          name: ${{ inputs.artifact }}
          path: dist/release
      - run: .ci/run ${{ matrix.run.script }}
        env:
          TEST_SHARD: ${{ matrix.run.shard }}
          # This container has no Docker. The job "compose" runs the tests that need it.
          TEST_WITHOUT: docker
      - name: Check that no build has replaced the release's executable
        if: inputs.artifact
        run: cmp "$TEST_EXECUTABLE" dist/kvnode
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: junit-linux-${{ strategy.job-index }}
          path: dist/reports

  # The slower tiers need Linux. A release does not wait for this job, because macOS is an
  # experimental platform: release.yml tries its executables instead.
  macos:
    if: github.ref_type != 'tag'
    # This job has never passed. Remove the next line once it has.
    continue-on-error: true
    runs-on: macos-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: npm test
      - run: node scripts/try-executable.mjs dist/kvnode
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: junit-macos
          path: dist/reports

  compose:
    if: github.ref_type == 'tag' || !contains(fromJSON('["push", "pull_request"]'), github.event_name)
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: actions/download-artifact@v7
        if: inputs.artifact
        with:
          name: ${{ inputs.artifact }}
          path: dist/release
      - run: .ci/run test:compose
      - run: npm run test:long -- test/deploy/small-container.test.ts
        env:
          TEST_STRICT: "1"
      - name: Check that no build has replaced the release's executable
        if: inputs.artifact
        run: cmp "$TEST_EXECUTABLE" dist/kvnode
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: junit-compose
          path: dist/reports

  simulate:
    if: github.ref_type == 'tag' || !contains(fromJSON('["push", "pull_request"]'), github.event_name)
    strategy:
      fail-fast: false
      matrix:
        flags: ["", "--partitioned", "--careless", "--archives"]
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      # Each night starts at a new seed. A failure prints the command that replays it.
      - run: |
          if [ "$TEST_SEED" = random ]; then TEST_SEED=$((GITHUB_RUN_ID % 10**9 + 1)); fi
          npm run simulate -- --seed "$TEST_SEED" --minutes 30 ${{ matrix.flags }}

  model:
    if: github.ref_type == 'tag' || !contains(fromJSON('["push", "pull_request"]'), github.event_name)
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: sudo apt-get update -qq && sudo apt-get install -y -qq --no-install-recommends spin gcc
      - run: npm run model
