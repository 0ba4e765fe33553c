/*
 * remote - the steps that `flyrpc machines add` and `upgrade` run on a machine, with a copy of
 * flyrpc. Both ends have the same version, so these are no public interface.
 *
 *   flyrpc machines remote inspect PEER             prints the facts
 *   flyrpc machines remote listen NONCE PORT...     answers probes
 *   flyrpc machines remote probe ADDRESS PORT...    prints one digit, a PortState, for each port
 */
#ifndef FLY_CLIENT_MACHINES_REMOTE_H
#define FLY_CLIENT_MACHINES_REMOTE_H

/* argv[0] is "remote". Returns the exit code. */
int machines_remote_main(int argc, char **argv);

#endif
