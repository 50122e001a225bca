/** The options of `netq watch lab`, for its parser, its help and completion. */
export const WATCH_LAB_OPTIONS = {
  detach: { type: 'boolean', help: 'keep watching in the background' },
  keep: { type: 'boolean', help: 'keep the history at the end, and continue one that was kept' },
  port: { type: 'string', help: "the console's port on 127.0.0.1 (default: a free one)" },
  login: { type: 'boolean', help: "print the console's address and another one-time login" },
  stop: { type: 'boolean', help: 'stop watching' },
} as const

export const WATCH_LAB_USAGE = [
  'watch lab [<lab>] [--detach] [--keep] [--port <port>]',
  'watch lab [<lab>] (--login|--stop)',
]

export const WATCH_LAB_SUMMARY =
  'Watch a running containerlab or netlab lab with a throwaway server, as root. To query it: netq --lab <lab> ...'
