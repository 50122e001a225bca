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
}

/** A file of the pages, ready to be sent. */
interface StaticFile {
  readonly headers: Readonly<Record<string, string>>
  readonly plain: Buffer
  readonly gzipped: Buffer
}

/** The bundled pages: a few files, which are read once. */
export class StaticFiles {
  private readonly files: ReadonlyMap<string, StaticFile>

  /** Throws what the system says if they are not there. */
  constructor(directory: string) {
    this.files = new Map(readdirSync(directory).map((name) => [name, loadFile(join(directory, name))]))
  }

  /**
   * What to send for a path: each page is the same document, which looks at its address itself.
   * @returns undefined: there is nothing of this name
   */
  respondTo(path: string, headers: IncomingHttpHeaders) {
    const name = path.slice(1)
    const file = this.files.get(name) ?? (extname(name) === '' ? this.files.get('index.html') : undefined)
    if (!file) return undefined
    if (headers['if-none-match'] === file.headers.etag)
      return { status: 304, headers: file.headers, body: '' }
    const acceptsGzip = /\bgzip\b/.test(String(headers['accept-encoding']))
    return acceptsGzip
      ? { status: 200, headers: { ...file.headers, 'content-encoding': 'gzip' }, body: file.gzipped }
      : { status: 200, headers: file.headers, body: file.plain }
  }
}

function loadFile(path: string): StaticFile {
  const plain = readFileSync(path)
  const headers = {
    'content-type': CONTENT_TYPES[extname(path)] ?? 'application/octet-stream',
    etag: `"${createHash('sha256').update(plain).digest('base64url')}"`,
    // Asked for each time, and sent only when it is another: an upgrade is seen at once.
    'cache-control': 'no-cache',
    vary: 'accept-encoding',
  }
  return { headers, plain, gzipped: gzipSync(plain) }
}
