/** Formats a host as in a URL: an IPv6 address gets brackets. */
export const formatUrlHost = (host: string): string => (host.includes(':') ? `[${host}]` : host)

/** Formats `10.0.0.5:6379` or `[2001:db8::5]:6379`. */
export const formatEndpoint = (host: string, port: number | string): string =>
  `${formatUrlHost(host)}:${port}`

/** Removes the brackets of `[2001:db8::5]`. Returns any other text unchanged. */
export const stripBrackets = (host: string): string => host.replace(/^\[(.*:.*)\]$/, '$1')
