/*
 * signout - what the page keeps for one user must not reach the next one who signs in there.
 */
const forgetters: (() => void)[] = []

export function onSignOut(forget: () => void): void {
  forgetters.push(forget)
}

export function forgetUser(): void {
  forgetters.forEach((forget) => forget())
}
