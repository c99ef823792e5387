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
        part: [lint, modules, drills, crashes, xfs, volumes, guests, nbd, clusters, torture, csi, bench, packages,
               hosts, scenarios, remedies, disk-remedies, disk-faults, losses, used, chart, seeds, cluster-seeds,
               simulation, plants]
    uses: ./.github/workflows/debian.yaml
    with:
      command: .ci/long ${{ matrix.part }}
