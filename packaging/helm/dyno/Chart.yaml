apiVersion: v2
name: dyno
description: A ring of Dyno, the distributed Redis-compatible database, in one datacenter
type: application
version: 0.4.0-dev
appVersion: 0.4.0-dev
kubeVersion: ">=1.25.0-0"
keywords: [redis, dynomite, database]
