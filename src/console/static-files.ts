import { createHash } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import type { IncomingHttpHeaders } from 'node:http'
import { extname, join } from 'node:path'
import { gzipSync } from 'node:zlib'

const CONTENT_TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.png': 'image/png',
  '.json': 'application/json',
  '.yml': 'application/yaml',
  '.txt': 'text/plain; charset=utf-8',
}

export const getContentType = (extension: string): string =>
  CONTENT_TYPES[extension] ?? 'application/octet-stream'

interface StaticFile {
  readonly headers: Readonly<Record<string, string>>
  readonly plain: Buffer
  readonly gzipped: Buffer
}

export const acceptsGzip = (headers: IncomingHttpHeaders): boolean =>
  /\bgzip\b(?!\s*;\s*q=0(\.0*)?\s*(,|$))/.test(String(headers['accept-encoding']))

/** Serves the bundled front end from memory. */
export class StaticFiles {
  private readonly files: ReadonlyMap<string, StaticFile>

  /** Throws if the directory cannot be read. */
  constructor(directory: string) {
    this.files = new Map(readdirSync(directory).map((name) => [name, loadFile(join(directory, name))]))
  }

  /**
   * Builds the response for a path. Paths without an extension get index.html, which does client-side
   * routing.
   * @returns undefined if there is no such file
   */
  respondTo(path: string, headers: IncomingHttpHeaders) {
    const name = path.slice(1)
    const file = this.files.get(name) ?? (extname(name) === '' ? this.files.get('index.html') : undefined)
    if (!file) return undefined
    if (headers['if-none-match'] === file.headers.etag)
      return { status: 304, headers: file.headers, body: '' }
    return acceptsGzip(headers)
      ? { status: 200, headers: { ...file.headers, 'content-encoding': 'gzip' }, body: file.gzipped }
      : { status: 200, headers: file.headers, body: file.plain }
  }
}

function loadFile(path: string): StaticFile {
  const plain = readFileSync(path)
  const headers = {
    'content-type': getContentType(extname(path)),
    etag: `"${createHash('sha256').update(plain).digest('base64url')}"`,
    // Revalidate on every load, so that an upgrade takes effect immediately.
    'cache-control': 'no-cache',
    vary: 'accept-encoding',
  }
  return { headers, plain, gzipped: gzipSync(plain) }
}
