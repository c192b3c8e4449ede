using System.Text.Json;
using System.Text.Json.Serialization;
using RecoverKV.Client;

namespace RecoverKV.Server.Http.WebConsole;

/// <summary>The requests and responses of the console's API. <see cref="ConsoleJson"/> lists their enums.</summary>
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(ConsoleJson.Failure))]
[JsonSerializable(typeof(ConsoleApi.ClusterRequest))]
[JsonSerializable(typeof(ConsoleApi.ClusterResponse))]
[JsonSerializable(typeof(ConsoleLogins.Credentials))]
[JsonSerializable(typeof(ConsoleLogins.LoggedIn))]
[JsonSerializable(typeof(ConsoleLogins.Session))]
[JsonSerializable(typeof(SingleKey.Get))]
[JsonSerializable(typeof(SingleKey.Found))]
[JsonSerializable(typeof(SingleKey.Put))]
[JsonSerializable(typeof(SingleKey.Delete))]
[JsonSerializable(typeof(SingleKey.Edited))]
[JsonSerializable(typeof(KeyList.Request), TypeInfoPropertyName = "KeyListRequest")]
[JsonSerializable(typeof(KeyList.Page), TypeInfoPropertyName = "KeyListPage")]
[JsonSerializable(typeof(LeaseList.Request), TypeInfoPropertyName = "LeaseListRequest")]
[JsonSerializable(typeof(LeaseList.Page), TypeInfoPropertyName = "LeaseListPage")]
[JsonSerializable(typeof(AccessList.Request), TypeInfoPropertyName = "AccessListRequest")]
[JsonSerializable(typeof(AccessList.Page<AccessList.UserRow>))]
[JsonSerializable(typeof(AccessList.Page<AccessList.RoleRow>))]
[JsonSerializable(typeof(LiveWatch.Request), TypeInfoPropertyName = "LiveWatchRequest")]
[JsonSerializable(typeof(LiveWatch.Batch))]
[JsonSerializable(typeof(KeyHistory.ListRevisions))]
[JsonSerializable(typeof(KeyHistory.Revisions))]
[JsonSerializable(typeof(KeyHistory.ListChanges))]
[JsonSerializable(typeof(KeyHistory.Changes))]
[JsonSerializable(typeof(KeyVersions.Compare))]
[JsonSerializable(typeof(KeyVersions.Difference))]
[JsonSerializable(typeof(KeyRevert.Revert))]
[JsonSerializable(typeof(KeyRevert.Outcome))]
[JsonSerializable(typeof(JsonElement))]
[JsonSerializable(typeof(IReadOnlyList<SpaceInfo>))]
internal sealed partial class ConsoleJsonContext : JsonSerializerContext;
