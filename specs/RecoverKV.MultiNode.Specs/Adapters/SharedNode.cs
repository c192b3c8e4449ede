using RecoverKV.MultiNode.Specs.Extensions;

namespace RecoverKV.MultiNode.Specs.Adapters;

/// <summary>The specs of the adapters' contracts share one node. Each uses keys of its own.</summary>
[CollectionDefinition(nameof(SharedNode))]
public sealed class SharedNode : ICollectionFixture<OneNode>;
