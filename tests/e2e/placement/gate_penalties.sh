#!/bin/bash
# gate_setup.sh with conda-forge's OpenSSH, which blocks an address after refused logins, as all do from 9.8 on.
# Labels: long
. "$(dirname "${BASH_SOURCE[0]}")/../lib/isolated.sh"
run_isolated unpacked openssh "$@"
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
export BOARD_OPENSSH=${here%/tests/e2e/placement}/build/conda/openssh
# The boards have their own /home, /tmp and /var.
if [ ! -e "$BOARD_OPENSSH/.complete" ] || [[ $BOARD_OPENSSH =~ ^/(home|tmp|var)/ ]]; then
    echo "${0##*/}: skipped: needs conda-forge's openssh, outside /home, /tmp and /var"
    exit 77
fi
exec bash "$here/gate_setup.sh"
