import { unescape as percentDecode } from 'node:querystring'

/** Returns undefined unless the value is an http:// or https:// URL without a path. */
export function parseProxyUrl(value: string): URL | undefined {
  const url = URL.parse(value)
  if (!url || !/^https?:$/.test(url.protocol) || url.pathname !== '/') return undefined
  // Node's agent throws on a `%` that starts no escape.
  url.username = encodeURIComponent(percentDecode(url.username))
  url.password = encodeURIComponent(percentDecode(url.password))
  return url
}
