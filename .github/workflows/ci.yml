name: CI
on:
  push:
    branches: ["**"]
  pull_request:
  workflow_call:
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    # A release needs the 32-bit build too, and only that build shows a size that is narrowed.
    strategy: {fail-fast: false, matrix: {label: [ci, armhf]}}
    # The tests make network namespaces, mounts and control groups. Pods need a /tmp that is no overlay.
    container: {image: "debian:13", options: --privileged --init --cgroupns=host --shm-size=2g --volume /tmp}
    steps:
      - run: apt-get update && apt-get install -y git ca-certificates && git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with: {fetch-depth: 0, persist-credentials: false}
      - run: .ci/run ${{ matrix.label }}
