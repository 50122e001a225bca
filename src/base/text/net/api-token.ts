export const API_TOKEN_PATTERN = /^netq_[\w-]{43}$/
