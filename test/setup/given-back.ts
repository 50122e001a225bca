import { afterAll, vi } from 'vitest'

// Test files share a process. A spy that one of them left on stderr swallowed what the later ones said.
afterAll(() => {
  // In this order: a spy on a fake timer would bring the fake one back.
  vi.restoreAllMocks()
  vi.useRealTimers()
  vi.unstubAllEnvs()
  vi.unstubAllGlobals()
})
