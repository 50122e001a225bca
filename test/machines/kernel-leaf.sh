# A leaf with every device type and a second leaf in a namespace: BGP unnumbered, an L2 VNI, and a VRF over an L3 VNI. Runs as root in a User-mode Linux guest.
set -e
modprobe -a bonding vrf vxlan dummy macvlan 8021q bridge veth geneve ip_gre sch_netem
ip netns add leaf2

ip -batch - <<'X'
link add swp1 type veth peer name far1
link add swp2 type veth peer name far2
link add swp3 type veth peer name far3
link add bond0 type bond mode 802.3ad miimon 100
link set swp1 master bond0
link set swp2 master bond0
link set far1 up
link set far2 up
link set far3 up
link set swp3 up
link set bond0 up
link add red type vrf table 1001
link set red up
link add bridge type bridge vlan_filtering 1 vlan_default_pvid 0
link set bridge up
link add vni10 type vxlan id 10 local 10.0.0.5 dstport 4789 nolearning
link set vni10 master bridge
link set vni10 up
link add vlan10 link bridge type vlan id 10
link set vlan10 master red
link set vlan10 up
addr add 172.16.10.1/24 dev vlan10
link add dummy0 type dummy
link set dummy0 up
link add mac0 link dummy0 type macvlan mode bridge
link add gen0 type geneve id 77 remote 192.0.2.9
link add gre1 type gre local 10.0.0.5 remote 192.0.2.10
link add swp51 type veth peer name swp51 netns leaf2
link set swp51 up
link add vni4001 type vxlan id 4001 local 10.0.0.5 dstport 4789 nolearning
link add br4001 type bridge
link set br4001 master red
link set vni4001 master br4001
link set br4001 up
link set vni4001 up
X
bridge vlan add dev bridge vid 10 self
bridge vlan add dev vni10 vid 10 pvid untagged

ip -n leaf2 -batch - <<'X'
link set lo up
addr add 10.0.0.6/32 dev lo
link set swp51 up
link add red type vrf table 1001
link set red up
link add bridge type bridge vlan_filtering 1 vlan_default_pvid 0
link set bridge up
link add vni10 type vxlan id 10 local 10.0.0.6 dstport 4789 nolearning
link set vni10 master bridge
link set vni10 up
link add vlan10 link bridge type vlan id 10
link set vlan10 master red
link set vlan10 up
link add swp9 type veth peer name host9
link set swp9 master bridge
link set swp9 up
link set host9 address 02:00:00:00:09:09
link set host9 up
link add br4001 type bridge
link set br4001 master red
link add vni4001 type vxlan id 4001 local 10.0.0.6 dstport 4789 nolearning
link set vni4001 master br4001
link set br4001 up
link set vni4001 up
link add dummy9 type dummy
link set dummy9 master red
link set dummy9 up
addr add 198.51.100.1/24 dev dummy9
X
# A host behind the second leaf; the bridge learns its MAC address from its traffic.
ip netns exec leaf2 bash -c '
bridge vlan add dev bridge vid 10 self
bridge vlan add dev vni10 vid 10 pvid untagged
bridge vlan add dev swp9 vid 10 pvid untagged
sysctl -qw net.ipv4.ip_forward=1'
ip -n leaf2 addr add 172.16.10.9/24 dev host9
sysctl -qw net.ipv4.ip_forward=1

configuration() {
  cat <<X
frr defaults datacenter
hostname $1
log syslog
vrf red
 vni 4001
exit-vrf
router bgp $2
 bgp router-id $3
 no bgp ebgp-requires-policy
 neighbor swp51 interface remote-as external
 address-family ipv4 unicast
  redistribute connected
 exit-address-family
 address-family l2vpn evpn
  neighbor swp51 activate
  advertise-all-vni
 exit-address-family
router bgp $2 vrf red
 bgp router-id $3
 address-family ipv4 unicast
  redistribute connected
 exit-address-family
 address-family l2vpn evpn
  advertise ipv4 unicast
 exit-address-family
X
}
mkdir -p /etc/frr/leaf2 /run/frr/leaf2
sed -i 's/^bgpd=no/bgpd=yes/' /etc/frr/daemons
configuration leaf1 65001 10.0.0.5 >/etc/frr/frr.conf
configuration leaf2 65002 10.0.0.6 >/etc/frr/leaf2/frr.conf
touch /etc/frr/leaf2/vtysh.conf
chown -R frr:frr /etc/frr /run/frr
# Started directly: watchfrr aborts a start after 20 s, which leaves the daemons without their configuration.
for daemon in zebra bgpd; do /usr/lib/frr/$daemon -d -A 127.0.0.1; done
vtysh -b
for daemon in zebra bgpd; do ip netns exec leaf2 /usr/lib/frr/$daemon -N leaf2 -d -A 127.0.0.1; done
ip netns exec leaf2 vtysh -N leaf2 -b
