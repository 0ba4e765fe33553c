/* hangup - makes the loss of the terminal interrupt a rollout, so that the rollout is undone. */
#ifndef FLY_CLIENT_HANGUP_H
#define FLY_CLIENT_HANGUP_H

/* The next SIGHUP interrupts the session. No effect under nohup. */
void hangup_arm(void);
/* From now on a hangup is ignored: the rollout is being completed or undone. */
void hangup_disarm(void);

#endif
