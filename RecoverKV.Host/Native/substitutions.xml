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
  <!-- No actor system creates Akka's JSON serializer, but each looks up its type, so the library cannot be left out. -->
  <assembly fullname="Newtonsoft.Json">
    <type fullname="Newtonsoft.Json.JsonSerializer">
      <method signature="System.Object DeserializeInternal(Newtonsoft.Json.JsonReader,System.Type)" body="remove" />
      <method signature="System.Void SerializeInternal(Newtonsoft.Json.JsonWriter,System.Object,System.Type)" body="remove" />
    </type>
    <type fullname="Newtonsoft.Json.Serialization.DefaultContractResolver">
      <method signature="System.Void .cctor()" body="remove" />
      <method signature="Newtonsoft.Json.Serialization.JsonContract CreateContract(System.Type)" body="remove" />
      <method signature="Newtonsoft.Json.Serialization.JsonDynamicContract CreateDynamicContract(System.Type)" body="remove" />
    </type>
  </assembly>
</linker>
