import type { RequestListener } from 'node:http'

export class LoginForwarder {
  constructor(..._: unknown[]) {}
  serve(next: RequestListener): RequestListener {
    return next
  }
}
