# The artifacts release-* hold the files to publish. An experimental platform uploads its own only
# after it has passed, and no job depends on its result. See docs/develop/releasing.md.
name: release
on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  version:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v7
      - name: Check that the tag matches the version
        run: test "$GITHUB_REF_NAME" = "v$(node --print 'require("./package.json").version')"

  build:
    needs: version
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: scripts/release linux-x64
      - run: node scripts/try-executable.mjs dist/release/kvnode-linux-x64
      - uses: actions/upload-artifact@v7
        with:
          name: release-linux-x64
          path: dist/release
          if-no-files-found: error

  tests:
    needs: build
    uses: ./.github/workflows/ci.yml
    with:
      artifact: release-linux-x64

  chart-scenarios:
    needs: version
    uses: ./.github/workflows/kubernetes.yml

  build-experimental:
    needs: version
    continue-on-error: true
    strategy:
      fail-fast: false
      matrix:
        include:
          - { platform: linux-arm64, runner: ubuntu-latest }
          - { platform: linux-x64-musl, runner: ubuntu-latest }
          - { platform: linux-arm64-musl, runner: ubuntu-latest }
          # Only macOS can sign these.
          - { platform: darwin-x64, runner: macos-latest }
          - { platform: darwin-arm64, runner: macos-latest }
          # The scripts need a Unix shell.
          - { platform: windows-x64, runner: ubuntu-latest }
          - { platform: windows-arm64, runner: ubuntu-latest }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: scripts/release ${{ matrix.platform }}
      - uses: actions/upload-artifact@v7
        with:
          name: untried-${{ matrix.platform }}
          path: dist/release/kvnode-${{ matrix.platform }}*
          if-no-files-found: error

  try-experimental:
    needs: [version, build-experimental]
    # continue-on-error does not cover a job that times out, so each later job names what it needs.
    if: ${{ !cancelled() && needs.version.result == 'success' }}
    continue-on-error: true
    strategy:
      fail-fast: false
      matrix:
        include:
          - { platform: linux-arm64, runner: ubuntu-24.04-arm }
          - { platform: linux-x64-musl, runner: ubuntu-latest }
          - { platform: linux-arm64-musl, runner: ubuntu-24.04-arm }
          - { platform: darwin-x64, runner: macos-15-intel }
          - { platform: darwin-arm64, runner: macos-latest }
          - { platform: windows-x64, runner: windows-latest }
          - { platform: windows-arm64, runner: windows-11-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
        with:
          sparse-checkout: scripts
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: actions/download-artifact@v7
        with:
          name: untried-${{ matrix.platform }}
          path: dist/release
      - if: ${{ !endsWith(matrix.platform, '-musl') }}
        shell: bash
        run: node scripts/try-executable.mjs dist/release/*
      - if: endsWith(matrix.platform, '-musl')
        run: >-
          docker run --rm --volume "$PWD:/kvnode" --workdir /kvnode node:26-alpine
          node scripts/try-executable.mjs dist/release/*
      - uses: actions/upload-artifact@v7
        with:
          name: release-${{ matrix.platform }}
          path: dist/release
          if-no-files-found: error

  images:
    needs: [tests, try-experimental]
    if: ${{ !cancelled() && needs.tests.result == 'success' }}
    continue-on-error: ${{ matrix.processor != 'amd64' }}
    permissions:
      contents: read
      packages: write
    strategy:
      fail-fast: false
      matrix:
        include:
          - { processor: amd64, platform: linux-x64, runner: ubuntu-latest }
          - { processor: arm64, platform: linux-arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v7
        with:
          name: release-${{ matrix.platform }}
          path: dist/release
      - name: Build both images around the release's executable, start them, and push them
        shell: bash
        run: |
          # This folder takes the place of the stage "build" in both Dockerfiles.
          stage=dist/stage/build executable="dist/release/kvnode-$PLATFORM"
          mkdir -p "$stage/dist" "$stage/data" dist/images
          install "$executable" "$stage/dist/kvnode"
          cp LICENSE "$stage"
          "$stage/dist/kvnode" licenses > "$stage/LICENSES-OF-OTHERS"

          name="ghcr.io/${GITHUB_REPOSITORY,,}" tag="${GITHUB_REF_NAME#v}-$PROCESSOR"
          docker build --build-context build=dist/stage --tag "$name:$tag" .
          docker build --build-context build=dist/stage --tag "$name-redis:$tag" \
            --file deploy/redis.Dockerfile .
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$GH_TOKEN"
          for image in "$name:$tag" "$name-redis:$tag"; do
            docker run --rm --entrypoint cat "$image" /usr/local/bin/kvnode | cmp - "$executable"
            docker run --rm "$image" --version
            docker push "$image"
          done
          echo "$tag" > "dist/images/$PROCESSOR"
        env:
          PLATFORM: ${{ matrix.platform }}
          PROCESSOR: ${{ matrix.processor }}
          GH_TOKEN: ${{ github.token }}
      # This tells the next job that both images of this processor have passed.
      - uses: actions/upload-artifact@v7
        with:
          name: images-${{ matrix.processor }}
          path: dist/images
          if-no-files-found: error

  publish:
    needs: [tests, images]
    if: ${{ !cancelled() && needs.tests.result == 'success' }}
    permissions:
      contents: write
      packages: write
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/download-artifact@v7
        with:
          pattern: release-*
          merge-multiple: true
          path: dist/release
      - uses: actions/download-artifact@v7
        with:
          pattern: images-*
          merge-multiple: true
          path: dist/images
      - name: Write the checksums, tag the images, and create the release
        shell: bash
        run: |
          if [ ! -f dist/images/amd64 ]; then
            echo "::error::The amd64 images are missing. Run the failed jobs again."
            exit 1
          fi
          mapfile -t pushed < <(cat dist/images/*)

          # The list of the job "build" lacks the experimental executables.
          rm dist/release/SHA256SUMS
          sums=$(cd dist/release && sha256sum -- *)
          echo "$sums" > dist/release/SHA256SUMS

          # Neither a prerelease nor a patch of an older release becomes the latest.
          published=$(gh release list --exclude-drafts --exclude-pre-releases --limit 1000 \
            --json tagName --jq '.[].tagName')
          highest=$(printf '%s\n' "$published" "$GITHUB_REF_NAME" | sort --version-sort | tail -n 1)
          prerelease=false latest=false
          case "$GITHUB_REF_NAME" in
            *-*) prerelease=true ;;
            "$highest") latest=true ;;
          esac

          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$GH_TOKEN"
          for name in "ghcr.io/${GITHUB_REPOSITORY,,}"{,-redis}; do
            tags=(--tag "$name:${GITHUB_REF_NAME#v}")
            if "$latest"; then tags+=(--tag "$name:latest"); fi
            docker buildx imagetools create "${tags[@]}" "${pushed[@]/#/$name:}"
          done
          gh release create "$GITHUB_REF_NAME" dist/release/* --generate-notes \
            --prerelease="$prerelease" --latest="$latest"
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}

  # The chart names the image, so it comes last.
  chart:
    needs: [publish, chart-scenarios]
    if: ${{ !cancelled() && needs.publish.result == 'success' && needs.chart-scenarios.result == 'success' }}
    permissions:
      contents: read
      packages: write
    runs-on: ubuntu-latest
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v7
      - uses: azure/setup-helm@v4
      - name: Name the published image in the chart, and push the chart
        shell: bash
        run: |
          name="ghcr.io/${GITHUB_REPOSITORY,,}"
          sed -i "s|^  repository: kvnode$|  repository: $name|" deploy/helm/kvnode/values.yaml
          helm package deploy/helm/kvnode
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$GH_TOKEN"
          helm push "kvnode-${GITHUB_REF_NAME#v}.tgz" "oci://${name%/*}/charts"
        env:
          GH_TOKEN: ${{ github.token }}
