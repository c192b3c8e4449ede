<!-- What our settings name, and our extensions of Akka. NativeTypesSpec fails if one is missing. -->
<linker>
  <assembly fullname="RecoverKV.Actors">
    <type fullname="RecoverKV.Actors.Access.NodeAccess/Provider" preserve="all" />
    <type fullname="RecoverKV.Actors.Gateway.GatewayLink/Provider" preserve="all" />
    <type fullname="RecoverKV.Actors.Configuration.StderrLogger" preserve="all" />
    <type fullname="RecoverKV.Actors.Configuration.StderrStartLogger" preserve="all" />
    <type fullname="RecoverKV.Actors.Listener.SocketTransport" preserve="all" />
    <type fullname="RecoverKV.Actors.Network.SilenceDetector" preserve="all" />
    <type fullname="RecoverKV.Actors.Pool.DnsDiscovery" preserve="all" />
    <type fullname="RecoverKV.Actors.Pool.KubernetesDiscovery" preserve="all" />
    <type fullname="RecoverKV.Actors.Pool.ListDiscovery" preserve="all" />
    <type fullname="RecoverKV.Actors.Pool.PoolTransport" preserve="all" />
    <type fullname="RecoverKV.Actors.Protocol.Fact" preserve="all" />
    <type fullname="RecoverKV.Actors.Serialization.FactSerializer" preserve="all" />
    <type fullname="RecoverKV.Actors.Serialization.PeerEnvelope" preserve="all" />
    <type fullname="RecoverKV.Actors.Serialization.PeerSerializer" preserve="all" />
    <type fullname="RecoverKV.Actors.Serialization.RefusingSerializer" preserve="all" />
    <type fullname="RecoverKV.Actors.Storage.CheckpointSnapshotStore" preserve="all" />
    <type fullname="RecoverKV.Actors.Storage.DiskThreadConfigurator" preserve="all" />
    <type fullname="RecoverKV.Actors.Storage.ReplicaJournal"><method name=".ctor" /></type>
    <type fullname="RecoverKV.Actors.Threading.NodeThreadsConfigurator" preserve="all" />
    <type fullname="RecoverKV.Actors.Threading.StrandConfigurator" preserve="all" />
    <type fullname="RecoverKV.Actors.Timers.OnDemandScheduler" preserve="all" />
    <type fullname="RecoverKV.Actors.Timers.SharedScheduler" preserve="all" />
  </assembly>
  <assembly fullname="RecoverKV.Client.Akka">
    <type fullname="RecoverKV.Client.Akka.Serialization.StoreSerializer" preserve="all" />
    <type fullname="RecoverKV.Client.Akka.StoreMessage" preserve="all" />
  </assembly>
  <assembly fullname="RecoverKV.Server">
    <type fullname="RecoverKV.Server.ActorApi.EndpointLogger" preserve="all" />
    <type fullname="RecoverKV.Server.ActorApi.EndpointTransport" preserve="all" />
  </assembly>
  <!-- Each actor system looks for App.config. -->
  <assembly fullname="System.Configuration.ConfigurationManager">
    <type fullname="System.Configuration.ClientConfigurationHost" preserve="all" />
  </assembly>
</linker>
