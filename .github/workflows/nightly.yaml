name: Nightly

on:
  schedule:
    - cron: 17 2 * * *
  workflow_dispatch:

permissions:
  contents: read

jobs:
  parts:
    strategy:
      fail-fast: false
      matrix:
        part: [modules, crashes, clusters, torture, csi, bench, hosts, seeds, cluster-seeds, simulation,
               plants-1, plants-2, plants-3, plants-4, plants-5]
    uses: ./.github/workflows/debian.yaml
    with:
      command: .ci/long ${{ matrix.part }}
