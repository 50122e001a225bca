import { createPublicKey } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:https'
import { join } from 'node:path'
import type { ReleaseServer } from './release.ts'

const PORT = 8444

/** Runs `use` beside a fake OpenID Connect provider, which serves only what `set sso` reads. */
export async function withFakeProvider(
  { address, folder }: ReleaseServer,
  use: (issuer: string) => Promise<unknown>,
): Promise<void> {
  const issuer = `https://${address}:${PORT}`
  const key = readFileSync(join(folder, 'https.key'))
  const cert = readFileSync(join(folder, 'https.crt'))
  const keySet = { keys: [createPublicKey(key).export({ format: 'jwk' })] }
  const metadata = {
    issuer,
    authorization_endpoint: `${issuer}/auth`,
    token_endpoint: `${issuer}/token`,
    jwks_uri: `${issuer}/jwks`,
    id_token_signing_alg_values_supported: ['ES256'],
  }
  const provider = createServer({ key, cert }, (request, response) => {
    response.writeHead(200, { 'content-type': 'application/json' })
    response.end(JSON.stringify(request.url === '/jwks' ? keySet : metadata))
  })
  await once(provider.listen(PORT, address), 'listening')
  try {
    await use(issuer)
  } finally {
    provider.close().closeAllConnections()
  }
}
