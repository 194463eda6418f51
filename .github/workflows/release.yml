# docs/project/publishing.md has the owner's steps. Only the jobs that sign get the key.
name: Release
on:
  push:
    # A tag such as 0.5.0 starts the workflow too, so that the owner gets an error.
    tags: ["v*", "V*", "[0-9]*"]
  # This only renews the index of the latest release. With a schedule, GitHub would turn the whole workflow off after 60 idle days.
  workflow_dispatch:
permissions:
  contents: read
concurrency: release
env:
  FORMER_PUBLIC_KEY: ${{ vars.FORMER_PUBLIC_KEY }}
jobs:
  check:
    if: github.event_name == 'push'
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - run: tools/publish check
        env: {GH_TOKEN: "${{ github.token }}", RELEASE_KEY: "${{ secrets.RELEASE_KEY }}"}
      - uses: actions/upload-artifact@v4
        with: {name: public-key, path: build/publish/release.pub, overwrite: true}
  test:
    needs: check
    uses: ./.github/workflows/ci.yml
  build:
    needs: check
    runs-on: ubuntu-latest
    container: {image: "debian:13", options: --init}
    steps:
      - run: apt-get update && apt-get install -y git ca-certificates && git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with: {fetch-depth: 0, persist-credentials: false}
      - uses: actions/download-artifact@v4
        with: {name: public-key, path: build/publish}
      - run: tools/publish build --optimize
      - uses: actions/upload-artifact@v4
        with: {name: files, path: build/publish/files, compression-level: 0, retention-days: 7, overwrite: true}
  release:
    needs: [test, build]
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with: {name: files, path: build/publish/files}
      - run: tools/publish release
        env: {GH_TOKEN: "${{ github.token }}", RELEASE_KEY: "${{ secrets.RELEASE_KEY }}"}
  renew:
    if: github.event_name != 'push'
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
      - run: tools/publish renew
        env: {GH_TOKEN: "${{ github.token }}", RELEASE_KEY: "${{ secrets.RELEASE_KEY }}"}
