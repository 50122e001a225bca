import { createHash } from 'node:crypto'
import { type ClusterSecrets, deriveSecrets } from '../../base/config/secrets.ts'

const PLACEHOLDER = '<hidden>'
/** Redacting a shorter secret would also remove common words. */
const MIN_SECRET_CHARS = 6

/** The keys in netq.yml and in the stored settings whose values are secret. */
const SECRET_KEY_PATTERN = /^(.*(password|secret|token|api_?\w*key|webhook|headers?|authorization).*|url)$/i

/**
 * Recognizes secrets by context, for files that could not be parsed and for URLs in logs. The quantifiers are
 * bounded because root reads untrusted text: unbounded, the first pattern took 0.7 s on 2 kB of `token`.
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
 * Removes secrets from text: the cluster secrets and their Redis ACL hashes, and the values of secret
 * configuration keys, wherever they appear.
 */
export class SecretRedactor {
  private readonly known = new Set<string>()

  constructor(secrets: ClusterSecrets | undefined) {
    const alternate = secrets?.alternateKey === undefined ? {} : deriveSecrets(secrets.alternateKey)
    for (const secret of [...Object.values(secrets ?? {}), ...Object.values(alternate)] as string[]) {
      this.learn(secret)
      this.learn(createHash('sha256').update(secret).digest('hex'))
    }
  }

  /** Registers every value under a secret key of a parsed configuration, at any depth. */
  learnFrom(value: unknown, key = ''): void {
    if (Array.isArray(value)) for (const item of value) this.learnFrom(item, key)
    else if (value !== null && typeof value === 'object') {
      for (const [name, inner] of Object.entries(value))
        this.learnFrom(inner, SECRET_KEY_PATTERN.test(key) ? key : name)
    } else if (SECRET_KEY_PATTERN.test(key)) this.learn(String(value))
  }

  /** Like learnFrom, for a file that cannot be parsed: scans it for `key: value` pairs. */
  learnFromText(text: string): void {
    const pairs = text.matchAll(/([\w-]+)["']?\s*:\s*(?:"([^"]*)"|'([^']*)'|([^\s,}]+))/g)
    for (const [, key = '', ...values] of pairs) if (SECRET_KEY_PATTERN.test(key)) this.learn(values.join(''))
  }

  redact(text: string): string {
    let redacted = text
    for (const secret of [...this.known].sort((a, b) => b.length - a.length))
      redacted = redacted.replaceAll(secret, PLACEHOLDER)
    for (const [pattern, replacement] of SECRET_PATTERNS) redacted = redacted.replace(pattern, replacement)
    return redacted
  }

  private learn(secret: string): void {
    if (secret.length < MIN_SECRET_CHARS) return
    this.known.add(secret)
    // Also match the JSON-escaped and URL-encoded forms.
    this.known.add(JSON.stringify(secret).slice(1, -1))
    this.known.add(encodeURIComponent(secret))
  }
}
