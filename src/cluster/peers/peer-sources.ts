/**
 * The source address from which each authenticated peer last connected. Behind masquerading or a port proxy,
 * it is not the peer's announced address, and it needs the same exemption from rate limits.
 */
export class PeerSources {
  private readonly sources = new Map<string, string>()

  record(peer: string, source: string): void {
    this.sources.set(peer, source)
  }

  /** Returns these servers' announced addresses and their source addresses. */
  expand(servers: readonly string[]): string[] {
    return servers.flatMap((server) => [server, this.sources.get(server) ?? server])
  }
}
