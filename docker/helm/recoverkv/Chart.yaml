apiVersion: v2
name: recoverkv
description: A strongly consistent, replicated key-value store
type: application
version: 0.8.0
appVersion: "0.8.0"
# A pod takes its node id from the label apps.kubernetes.io/pod-index.
kubeVersion: ">=1.28.0-0"
