//! Help texts of `symphony exec`.

/// The example that `symphony --help` and `symphony exec --help` begin with.
pub(super) const FIRST_CLUSTER: &str = r#"Start a cluster of three on this machine, with a program on the leader only:
  symphony init --nodes 3 --out demo && cd demo
  job='echo node $SYMPHONY_ID works in term $SYMPHONY_TERM; sleep 1d'
  for n in 1 2 3; do
    symphony exec -c node$n.toml -- sh -c "$job" 2> node$n.log &
  done

After a few seconds, in the same folder:
  symphony status        # who leads
  symphony switchover    # move the leadership, and the program with it
  symphony history       # why the leader changed
  kill $(jobs -p)        # stop the cluster"#;

pub(super) const DETAILS: &str = "\
This command is a node of the cluster: run it instead of symphony node, on
every machine that can lead.

The program gets SYMPHONY_ID, and SYMPHONY_TERM as a fencing token: every later
leader has a higher one. Two copies never run at once, even if Symphony is
killed or frozen. Only a whole machine that was frozen can run its copy for a
moment after it thaws, so let your storage refuse old tokens.

All nodes need the same node.election_timeout_min. With 2s, the times are:
  start     2s after the election, when no earlier copy can run
  SIGTERM   at a hand-over or a stop, or after 1s without a majority
  SIGKILL   0.8s later; both signals also go to all children

If the program ends by itself, the node keeps running and voting:
  exit code 0   the program starts again with the next leadership
  otherwise     the node hands over, or else restarts the program

Exit codes: 0 after SIGTERM or SIGINT, 1 failure, 2 invalid command line,
78 invalid configuration.";
