/** Returns true for an http:// or https:// URL without a username or password. */
export function isHttpUrl(address: string): boolean {
  const url = URL.parse(address)
  return url !== null && /^https?:$/.test(url.protocol) && url.username === '' && url.password === ''
}
