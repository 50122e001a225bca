# apt-get installs both packages in one transaction with their dependencies, and needs no python3-apt.
- name: Install the packages
  environment:
    DEBIAN_FRONTEND: noninteractive
  block:
    # apt-get fails if any repository is unreachable, but the existing lists may be sufficient.
    - name: Update the package lists
      ansible.builtin.command: apt-get update
      when: netq_update_cache | bool
      changed_when: true
      failed_when: false

    - name: Copy the packages
      ansible.builtin.import_tasks: copy.yml

    - name: Finish an interrupted run of dpkg
      ansible.builtin.command: dpkg --configure --pending --force-confold
      when: netq_dpkg.stdout is search('(?m)^(half-|unpacked|triggers-)')
      changed_when: true
      failed_when: false

    - name: Run apt-get
      ansible.builtin.command:
        argv: "{{ netq_apt_get.split() + ['./'] | product(netq_files) | map('join') | list }}"
        chdir: /var/cache/netq-install
      vars:
        netq_apt_get: >-
          apt-get install --yes --option=DPkg::Lock::Timeout={{ netq_timeout_seconds }}
          --option=DPkg::Options::=--force-confdef --option=DPkg::Options::=--force-confold
      changed_when: true

    # Not in an `always` section, which would keep a failure from stopping the other servers.
    - name: Remove the copies
      ansible.builtin.file:
        path: /var/cache/netq-install
        state: absent
