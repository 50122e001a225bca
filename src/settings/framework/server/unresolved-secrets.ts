/** What another tool was meant to replace. Each could also be a real secret, so netq only warns. */
const UNRESOLVED_FORMS = [
  {
    pattern: /ENC\[\w+,|\$ANSIBLE_VAULT;|-----BEGIN (AGE ENCRYPTED FILE|PGP MESSAGE)|^age-encryption\.org\//,
    doubt: 'looks encrypted, but is stored as it is. Decrypt it first',
  },
  {
    pattern: /\$\{(env|file):/,
    doubt: 'has a reference inside it, but is stored as written. A reference must be the whole value',
  },
  {
    // `$NAME`, `$(command)`, `%NAME%`, `${NAME}` and `{{ name }}`.
    pattern: /^(\$[A-Za-z_]\w*|\$\(.+\)|%\w+%)$|\$\{\w+\}|\{\{[^{}]+\}\}|\/\$[A-Z_]{2}/,
    doubt: `looks like a variable or a template, but is stored as written. To read a variable, write \${env:NAME}`,
  },
]

/** Returns the rest of a sentence about a value that is probably not the secret itself. */
export const describeUnresolvedSecret = (secret: string): string | undefined =>
  UNRESOLVED_FORMS.find(({ pattern }) => pattern.test(secret))?.doubt
