/** True for `namespace/service` and `namespace/service:port name`. Each part is a DNS label. */
export const isKubeServiceName = (text: string): boolean =>
  /^[a-z\d-]{1,63}\/[a-z][a-z\d-]{0,62}(:[a-z\d-]{1,63})?$/.test(text)
