import { createHash } from 'node:crypto'
import type { ClusterSecrets } from '../config/secrets.ts'

/** What is put in the place of a secret. */
const PLACEHOLDER = '<hidden>'
/** A secret that is shorter would take common words with it. */
const MIN_SECRET_CHARS = 6

/** Keys of netq.yml, and of what the store has of it, whose values are nobody's business. */
const SECRET_KEY_PATTERN = /^(.*(password|secret|token|api_?\w*key|webhook|headers?|authorization).*|url)$/i

/**
 * What is a secret by where it stands: for files that could not be learned from, and logs that repeat an
 * address. Root reads what others wrote: without bounds the first took 0.7 s for 2 kB of `token`.
 */
const SECRET_PATTERNS: readonly (readonly [RegExp, string])[] = [
  [/((?:password|secret|token|api\w{0,64}key|webhook)[\w-]{0,64}["']?\s*:\s*)\S.*$/gim, `$1${PLACEHOLDER}`],
  [/^((?:masterauth|requirepass|sentinel (?:auth-pass \S+|sentinel-pass)) ).*$/gm, `$1${PLACEHOLDER}`],
  [/\bnetq_[\w-]{43}/g, PLACEHOLDER],
  [/#[0-9a-f]{64}\b/g, `#${PLACEHOLDER}`],
  [/\bnq:[0-9a-f]{24}:/g, `nq:${PLACEHOLDER}:`],
  [/(\/\/)[^\s/@:]+:[^\s/@]+@/g, `$1${PLACEHOLDER}@`],
  [/hooks\.slack\.com\/\S+/g, `hooks.slack.com/${PLACEHOLDER}`],
]

/**
 * Takes secrets out of texts: the cluster's own wherever they stand, in the clear or as Redis keeps them, and
 * the values of telling keys of the configuration, there and in every other text.
 */
export class Redactor {
  private readonly known = new Set<string>()

  constructor(secrets: ClusterSecrets | undefined) {
    for (const secret of Object.values(secrets ?? {}) as string[]) {
      this.learn(secret)
      this.learn(createHash('sha256').update(secret).digest('hex'))
    }
  }

  /**
   * Learns the secrets of a configuration (netq.yml, parsed): what is under a telling key is one, however
   * deep.
   */
  learnFrom(value: unknown, key = ''): void {
    if (Array.isArray(value)) for (const item of value) this.learnFrom(item, key)
    else if (value !== null && typeof value === 'object') {
      for (const [name, inner] of Object.entries(value))
        this.learnFrom(inner, SECRET_KEY_PATTERN.test(key) ? key : name)
    } else if (SECRET_KEY_PATTERN.test(key)) this.learn(String(value))
  }

  /** The same of a text that cannot be parsed: what stands behind a telling word and a colon. */
  learnFromText(text: string): void {
    const pairs = text.matchAll(/([\w-]+)["']?\s*:\s*(?:"([^"]*)"|'([^']*)'|([^\s,}]+))/g)
    for (const [, key = '', ...values] of pairs) if (SECRET_KEY_PATTERN.test(key)) this.learn(values.join(''))
  }

  /** The text without any secret that is known. */
  redact(text: string): string {
    let redacted = text
    for (const secret of [...this.known].sort((a, b) => b.length - a.length))
      redacted = redacted.replaceAll(secret, PLACEHOLDER)
    return SECRET_PATTERNS.reduce(
      (text, [pattern, replacement]) => text.replace(pattern, replacement),
      redacted,
    )
  }

  private learn(secret: string): void {
    if (secret.length < MIN_SECRET_CHARS) return
    this.known.add(secret)
    // As it stands in JSON, and in an address.
    this.known.add(JSON.stringify(secret).slice(1, -1))
    this.known.add(encodeURIComponent(secret))
  }
}
