# netq configuration for this node. Files in /etc/netq/config.d/*.yml override it; later names take precedence.
# To set the agent's servers, run: netq config add server <ip> <ip> <ip>
#
# netq-agent:
#   servers: [10.0.0.5, 10.0.0.6, 10.0.0.7]
#   log_level: info
#   stats: true
#   rows_per_table: 100000
