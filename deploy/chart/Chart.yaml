apiVersion: v2
name: safekeeper-operator
description: Restores Neon safekeeper timelines after a lost disk
type: application
version: 0.4.0
appVersion: 0.4.0
kubeVersion: ">=1.27.0-0"
keywords: [neon, postgres, safekeeper, operator]
