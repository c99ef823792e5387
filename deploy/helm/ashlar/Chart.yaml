apiVersion: v2
name: ashlar
description: The Ashlar CSI driver, and on request an Ashlar cluster on the disks of the nodes
type: application
version: 0.8.0
appVersion: 0.8.0
kubeVersion: ">=1.25.0-0"
