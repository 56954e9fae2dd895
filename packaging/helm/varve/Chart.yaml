apiVersion: v2
name: varve
description: A persistent, ordered, replicated key/value store
type: application
# Both follow the version in pom.xml, without "-SNAPSHOT".
version: 0.7.0
appVersion: "0.7.0"
kubeVersion: ">=1.25.0-0"
