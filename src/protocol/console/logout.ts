/**
 * The page sets this cookie when the user logs out, because no script can delete the session's cookie. While
 * it is set, the console ends the session instead of accepting it. A logout therefore holds although the
 * server was unreachable and the tab was closed.
 */
export const LOGOUT_COOKIE = '__Host-netq-logout'
