# Builds all packages for x86-64 and arm64, and drafts a release for a version tag. actionlint checks this file; it has never run.
name: Release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  package:
    strategy:
      matrix:
        include:
          - { architecture: amd64, runner: ubuntu-24.04 }
          - { architecture: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 240
    container:
      image: swift:6.3-bookworm
      # The build roots need mount namespaces.
      options: --privileged
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - name: Check that the tag names this version
        if: github.ref_type == 'tag'
        run: grep -F "\"${GITHUB_REF_NAME#v}\"" Sources/Base/Runtime/Version.swift
      - name: Build the packages
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          apt-get update
          apt-get install -y --no-install-recommends make
          make package
      - name: Add the architecture to the file names that lack it
        working-directory: dist
        env:
          ARCHITECTURE: ${{ matrix.architecture }}
        run: |
          for image in *.oci.tar; do mv "$image" "${image%.oci.tar}-$ARCHITECTURE.oci.tar"; done
          mv LIBRARIES.txt "LIBRARIES-$ARCHITECTURE.txt"
          rm SHA256SUMS
      - uses: actions/upload-artifact@v4
        with:
          name: packages-${{ matrix.architecture }}
          path: dist
          if-no-files-found: error

  draft:
    if: github.ref_type == 'tag'
    needs: package
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          merge-multiple: true
      - name: Draft the release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          sha256sum tidegate* LIBRARIES* >SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md." tidegate* LIBRARIES* SHA256SUMS
