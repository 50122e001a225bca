# docs/operations/ansible.md describes these variables.
netq_version: "{{ (lookup('file', role_path ~ '/../../../../package.json') | from_json).version }}"
netq_package_dir: "{{ role_path }}/../../../../dist/deb"
netq_server_group: netq_servers
netq_vrf: default
netq_enrollment_token: ""
netq_fingerprints: []
netq_api_token: ""
netq_administrators: []
netq_operators: []
netq_readers: []
netq_update_cache: true
netq_backup_before_upgrade: true
netq_stopped_upgrade: false
netq_timeout_seconds: 300
