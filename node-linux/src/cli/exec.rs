//! Help texts of `symphony exec`.

/// An example of `symphony --help` and `symphony exec --help`.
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
leader has a higher one. The old copy ends before the next one starts, even if
Symphony is killed or frozen. Let your storage refuse old tokens, because two
copies can still run if a frozen machine thaws, children escape without a
cgroup, no signal reaches the work, or an upgrade lowers a lease of over 10 s.

The program starts as soon as its node has the lease. It is ended with:
  SIGTERM   at a hand-over or a stop, or after half a lease without a majority
  SIGKILL   after node.stop_timeout (30s), or before the lease ends
Both signals also go to all children. The lease is node.election_timeout_min.

If the program ends by itself, the node keeps running and voting:
  exit code 0   the program starts again with the next leadership
  otherwise     it moves to a node where it has not just failed, or restarts

To catch a program that hangs, give it a check, a command or a URL:
  --set node.check=http://localhost:3000/health --set node.check_scope=program

Exit codes: 0 after SIGTERM or SIGINT, 1 failure, 2 invalid command line,
78 invalid configuration.";
