<!-- Methods that a node does not need, and that would bring in large libraries which depend on reflection.
     A removed method throws an exception that MissingCode.cs reports. -->
<linker>
  <!-- ReplicaJournal serves all requests of a replica itself. Its base plugin uses linq2db, LanguageExt and Akka.Streams. -->
  <assembly fullname="Akka.Persistence.Sql">
    <type fullname="Akka.Persistence.Sql.Journal.SqlWriteJournal">
      <method signature="System.Void PreStart()" body="remove" />
      <method signature="System.Threading.Tasks.Task DeleteMessagesToAsync(System.String,System.Int64,System.Threading.CancellationToken)" body="remove" />
      <method signature="System.Threading.Tasks.Task`1&lt;System.Int64&gt; ReadHighestSequenceNrAsync(System.String,System.Int64,System.Threading.CancellationToken)" body="remove" />
      <method signature="System.Threading.Tasks.Task ReplayMessagesAsync(Akka.Actor.IActorContext,System.String,System.Int64,System.Int64,System.Int64,System.Action`1&lt;Akka.Persistence.IPersistentRepresentation&gt;)" body="remove" />
      <method signature="System.Threading.Tasks.Task`1&lt;System.Collections.Immutable.IImmutableList`1&lt;System.Exception&gt;&gt; WriteMessagesAsync(System.Collections.Generic.IEnumerable`1&lt;Akka.Persistence.AtomicWrite&gt;,System.Threading.CancellationToken)" body="remove" />
    </type>
  </assembly>
  <!-- It only logs a warning, about a serializer that no actor system of a node has. -->
  <assembly fullname="Akka">
    <type fullname="Akka.Actor.Internal.ActorSystemImpl">
      <method signature="System.Void WarnIfJsonIsDefaultSerializer()" body="stub" />
    </type>
  </assembly>
</linker>
