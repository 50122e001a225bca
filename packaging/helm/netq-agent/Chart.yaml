apiVersion: v2
name: netq-agent
description: Runs the netq agent on every Linux node
type: application
version: 0.6.0
appVersion: 0.6.0
