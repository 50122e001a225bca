import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ensureLabCache } from '../base-image.ts'

/**
 * User-mode Linux 6.1 keeps 2,696 bytes of floating-point state of each process, and the kernel below takes
 * back only the whole: 11,008 bytes on a processor with AMX, where it ends at once with "ptrace set fp regs
 * failed, errno = 14" (measured on 6.18; mended in Linux 6.13's user mode). This stands before ptrace and
 * completes what it hands over with what is there. What is beyond 2,696 bytes are AMX tiles, which a program
 * has to ask for and none does.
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

/**
 * The library that User-mode Linux is started with, compiled once and kept. Throws what the compiler said.
 */
export function ensureXstateLibrary(): string {
  const cached = join(
    ensureLabCache(),
    `xstate-${createHash('sha256').update(SOURCE).digest('hex').slice(0, 12)}.so`,
  )
  if (existsSync(cached)) return cached
  const [source, staging] = [`${cached}.${process.pid}.c`, `${cached}.${process.pid}`]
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
