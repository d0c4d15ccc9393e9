# Runs the chart's scenarios each night and for a release, on a cluster of four containers.
name: kubernetes
on:
  schedule:
    - cron: "47 3 * * *"
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  kind:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: azure/setup-helm@v4
      - uses: helm/kind-action@v1
        with:
          cluster_name: kvnode
          config: test/kubernetes/kind.yaml
      - run: docker build --tag kvnode:test --tag kvnode:next .
      - name: Build 1.0.0-rc.3, to upgrade from
        run: |
          git worktree add ../kvnode-previous 9dec11bb4
          docker build --tag kvnode:previous ../kvnode-previous
      - run: kind load docker-image kvnode:test kvnode:next kvnode:previous --name kvnode
      - name: Run the scenarios, and show their table in the summary
        shell: bash
        run: >-
          npm run --silent test:kubernetes -- --context kind-kvnode --image kvnode:test --next-tag next
          --previous-chart ../kvnode-previous/deploy/helm/kvnode --previous-tag previous
          | tee --append "$GITHUB_STEP_SUMMARY"
