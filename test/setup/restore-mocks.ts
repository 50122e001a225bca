import { afterAll, vi } from 'vitest'

// Test files share a process, so mocks, stubs and fake timers must not outlive a file.
afterAll(() => {
  // Restore mocks first: a spy on a fake timer would reinstate the fake.
  vi.restoreAllMocks()
  vi.useRealTimers()
  vi.unstubAllEnvs()
  vi.unstubAllGlobals()
})
