name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: debian:12
      # Tests of rings make network namespaces.
      options: --privileged --init
    steps:
      # Without git, the checkout would be an archive.
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run

  package:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        image: ["debian:12", "debian:13", "ubuntu:24.04"]
    container: ${{ matrix.image }}
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: scripts/package
      - run: apt-get install -y --no-install-recommends ./build/dyno_*.deb && dyno-server --version
      - uses: actions/upload-artifact@v4
        with:
          name: package-${{ strategy.job-index }}
          path: build/dyno*deb

  containers:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    env:
      COMPOSE_FILE: packaging/container/compose.yaml
      PASSWORD: only-for-this-run
    steps:
      - uses: actions/checkout@v4
      - run: helm lint --strict packaging/helm/dyno --set auth.password="$PASSWORD"
      - run: docker compose up --build --wait --wait-timeout 300
      - run: docker compose exec -T node1 dyno-bench --pass "$PASSWORD" --verify --duration 5s

  release:
    if: startsWith(github.ref, 'refs/tags/v')
    needs: [test, package, containers]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          path: packages
          merge-multiple: true
      - name: Draft a release, with its section of the changelog
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          version=${GITHUB_REF_NAME#v}
          grep -qxF "  version: '$version'," meson.build
          awk -v version="$version" '/^## / { inside = $2 == version; next } inside' CHANGELOG.md > notes.md
          test -s notes.md
          (cd packages && sha256sum -- *deb > SHA256SUMS)
          gh release create "$GITHUB_REF_NAME" --draft --notes-file notes.md packages/*
