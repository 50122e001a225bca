/** What another tool was meant to replace. Stored as a secret, it would fail only when it is needed. */
const UNRESOLVED_FORMS = [
  {
    pattern: /ENC\[\w+,|\$ANSIBLE_VAULT;|-----BEGIN (AGE ENCRYPTED FILE|PGP MESSAGE)|^age-encryption\.org\//,
    problem: 'looks encrypted. Decrypt it first',
  },
  {
    pattern: /\$\{(env|file):/,
    problem: 'has a reference that netq does not resolve here, or that is not the whole value',
  },
  {
    // `$NAME`, `$(command)`, `%NAME%`, `${NAME}`, `${NAME:-default}`, `{{ name }}`, and `$NAME` in a URL.
    pattern:
      /^(\$[A-Za-z_]\w*|\$\(.+\)|\$\{.*|%\w+%)$|\$\{[\w.]+(:[^{}]*)?\}|\{\{[^{}]+\}\}|^https?:.*[/:=]\$[A-Z_]{2}/,
    problem: 'looks like a variable or a template that was not expanded. Give the secret itself',
  },
]

/**
 * Returns the rest of a sentence about a value that is plainly not the secret itself. It does not quote it.
 */
export function describeUnresolvedSecret(secret: string): string | undefined {
  const problem = UNRESOLVED_FORMS.find(({ pattern }) => pattern.test(secret))?.problem
  return problem && `${problem}. If it is the real secret, put it in a file, and give \${file:PATH}`
}
