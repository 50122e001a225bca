galaxy_info:
  author: The netq maintainers
  description: Installs netq servers and agents, forms the cluster, and upgrades it
  license: Apache-2.0
  min_ansible_version: "2.14"
