# Leaves web3 out, because the emulated board has its place: docs/compose.md, "A board as witness".

# The first members, for a cluster that begins with this file. A running one keeps its own.
x-members: &members
  SYMPHONY_NODE__MEMBERS: >-
    [{id=${WEB1_ID:-1},address="web1.election:7400",url="https://web1:8080"},
    {id=${WEB2_ID:-2},address="web2.election:7400",url="https://web2:8080"},
    {id=${BOARD_ID:-100},address="board.election:7400",kind="witness"}]

services:
  web1: { environment: *members }
  web2: { environment: *members }
  web3: !reset null
  board: { profiles: !reset [] }
  manager: { depends_on: { web3: !reset null } }
  manager2: { depends_on: { web3: !reset null } }
