import { type FileHandle, open } from 'node:fs/promises'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { extname, join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { createGunzip } from 'node:zlib'
import { MANUAL_PATH } from '../protocol/console/console-api.ts'
import { acceptsGzip, getContentType } from './static-files.ts'

/** VitePress needs style attributes, and has its icons as data URLs. Scripts are as restricted as ours. */
const PAGE_POLICY =
  "default-src 'none'; script-src 'self'; style-src 'self'; style-src-attr 'unsafe-inline'; " +
  "img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; " +
  "require-trusted-types-for 'script'; trusted-types vue"
/** A diagram contains its style sheet. */
const SVG_POLICY = "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'"

/** No segment starts with a dot and nothing is decoded, so a name cannot leave the directory. */
const FILE_NAME = /^(?:[\w@-][\w.@-]{0,199}\/){0,5}[\w@-][\w.@-]{0,199}$/

const NOT_INSTALLED =
  'The manual is not installed on this server. Reinstall netq, or in a checkout run: npm run docs:site\n'

export const isManualPath = (path: string): boolean => `${path}/`.startsWith(MANUAL_PATH)

/**
 * Streams a file of the manual from disk. It needs no session: the manual is the same on every server, and
 * is needed most when logins fail.
 * @param directory the output of scripts/site, in which all files but PNG images are compressed
 */
export async function serveManual(
  directory: string,
  path: string,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  if (!path.startsWith(MANUAL_PATH)) return void response.writeHead(308, { location: MANUAL_PATH }).end()
  const name = toFileName(path.slice(MANUAL_PATH.length))
  const sent =
    (FILE_NAME.test(name) && (await sendFile(directory, name, 200, request, response))) ||
    (await sendFile(directory, '404.html', 404, request, response))
  if (!sent) response.writeHead(404, { 'content-type': getContentType('.txt') }).end(NOT_INSTALLED)
}

function toFileName(path: string): string {
  if (path === '' || path.endsWith('/')) return `${path}index.html`
  return extname(path) === '' ? `${path}.html` : path
}

/** @returns false if there is no such file */
async function sendFile(
  directory: string,
  name: string,
  status: number,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<boolean> {
  const isCompressed = extname(name) !== '.png'
  const file = await openIfPresent(join(directory, isCompressed ? `${name}.gz` : name))
  if (!file) return false
  try {
    const { size, mtimeMs } = await file.stat()
    const mustInflate = isCompressed && !acceptsGzip(request.headers)
    const headers = {
      'content-type': getContentType(extname(name)),
      'content-security-policy': extname(name) === '.svg' ? SVG_POLICY : PAGE_POLICY,
      // The names of assets contain a hash of their contents.
      'cache-control': name.startsWith('assets/') ? 'max-age=31536000, immutable' : 'no-cache',
      etag: `W/"${size}-${mtimeMs}"`,
      vary: 'accept-encoding',
    }
    if (status === 200 && request.headers['if-none-match'] === headers.etag) {
      response.writeHead(304, headers).end()
      return true
    }
    response.writeHead(status, {
      ...headers,
      ...(!mustInflate && { 'content-length': size }),
      ...(!mustInflate && isCompressed && { 'content-encoding': 'gzip' }),
    })
    if (request.method === 'HEAD') response.end()
    else if (mustInflate) await pipeline(file.createReadStream(), createGunzip(), response)
    else await pipeline(file.createReadStream(), response)
    return true
  } finally {
    await file.close()
  }
}

export async function openIfPresent(path: string): Promise<FileHandle | undefined> {
  try {
    return await open(path)
  } catch (error) {
    if (['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined
    throw error
  }
}
