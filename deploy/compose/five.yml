# A cluster that begins with five web nodes. To grow a running one, see docs/compose.md, "Five web nodes".

x-members: &members
  SYMPHONY_NODE__MEMBERS: >-
    [{id=${WEB1_ID:-1},address="web1.election:7400",url="https://web1:8080"},
    {id=${WEB2_ID:-2},address="web2.election:7400",url="https://web2:8080"},
    {id=${WEB3_ID:-3},address="web3.election:7400",url="https://web3:8080"},
    {id=${WEB4_ID:-4},address="web4.election:7400",url="https://web4:8080"},
    {id=${WEB5_ID:-5},address="web5.election:7400",url="https://web5:8080"}]

services:
  web1: { environment: *members }
  web2: { environment: *members }
  web3: { environment: *members }
  web4: { environment: *members, profiles: !reset [] }
  web5: { environment: *members, profiles: !reset [] }
  manager: &manager
    environment:
      SYMPHONY_MANAGER__WEB: >-
        ["https://web1:8080","https://web2:8080","https://web3:8080","https://web4:8080","https://web5:8080"]
  manager2: *manager
