# One group for the fabric, so that a fault pages once. The wait collects one more round of evaluations.
route:
  receiver: on-call
  group_by: []
  group_wait: 5s
  group_interval: 10s
receivers:
  - name: on-call
    webhook_configs: [{ url: "http://10.99.1.9:9095/", send_resolved: true }]
