import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ensureLabCache } from '../base-image.ts'

/**
 * User-mode Linux 6.1 saves 2,696 bytes of floating-point state per process, but the host kernel accepts only
 * the full state: 11,008 bytes on a CPU with AMX. UML then exits with "ptrace set fp regs failed, errno = 14"
 * (fixed in UML 6.13). This shim wraps ptrace and pads the state with the current values. The remainder holds
 * AMX tiles, which no program here enables.
 */
const SOURCE = `#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdarg.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/uio.h>

#define XSTATE 0x202

long ptrace(enum __ptrace_request request, ...)
{
	static long (*real)(int, int, void *, void *);
	static char whole[65536] __attribute__((aligned(64)));
	va_list rest;
	va_start(rest, request);
	int pid = va_arg(rest, int);
	void *address = va_arg(rest, void *);
	void *data = va_arg(rest, void *);
	va_end(rest);
	if (!real)
		real = dlsym(RTLD_NEXT, "ptrace");
	if ((request != PTRACE_GETREGSET && request != PTRACE_SETREGSET) || (long)address != XSTATE)
		return real(request, pid, address, data);
	struct iovec *given = data, all = { whole, sizeof whole };
	long status = real(PTRACE_GETREGSET, pid, address, &all);
	if (status)
		return status;
	size_t size = given->iov_len < all.iov_len ? given->iov_len : all.iov_len;
	if (request == PTRACE_SETREGSET) {
		memcpy(whole, given->iov_base, size);
		return real(PTRACE_SETREGSET, pid, address, &all);
	}
	memcpy(given->iov_base, whole, size);
	given->iov_len = size;
	return 0;
}
`

/** Returns the shim to preload, compiled once and cached. Throws the compiler's output on failure. */
export function ensureXstateLibrary(): string {
  const cached = join(
    ensureLabCache(),
    `xstate-${createHash('sha256').update(SOURCE).digest('hex').slice(0, 12)}.so`,
  )
  if (existsSync(cached)) return cached
  const source = `${cached}.${process.pid}.c`
  const staging = `${cached}.${process.pid}`
  try {
    writeFileSync(source, SOURCE)
    const run = spawnSync('gcc', ['-O2', '-shared', '-fPIC', '-o', staging, source], {
      encoding: 'utf8',
      timeout: 120_000,
    })
    if (run.status !== 0)
      throw new Error(`gcc could not compile for linux.uml: ${run.error?.message ?? run.stderr}`)
    renameSync(staging, cached)
  } finally {
    rmSync(source, { force: true })
  }
  return cached
}
