# Makes netq a netlab tool. Add this to ~/.netlab.yml, or save it as topology-defaults.yml beside a topology.
# Then `tools.netq:` in the topology has `netlab up` and `netlab down` start and stop it.
tools.netq:
  # netlab requires this name for the default runtime. netq runs on the host, and starts no container.
  runtime: docker
  docker:
    # The user's shell finds netq, because the PATH of sudo may lack npm's directory.
    up: sudo "$(command -v netq)" watch lab '{name}' --detach
    message: Run 'netlab connect netq' for the console's address and a login
    connect: sudo "$(command -v netq)" watch lab '{name}' --login
    down: sudo "$(command -v netq)" watch lab '{name}' --stop
