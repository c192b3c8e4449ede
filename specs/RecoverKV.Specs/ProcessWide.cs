namespace RecoverKV.Specs;

/// <summary>Specs that change or measure the state of the whole test process, such as its environment, its allocations
/// or its open files. They run after all others, one at a time.</summary>
[CollectionDefinition(nameof(ProcessWide), DisableParallelization = true)]
public sealed class ProcessWide;
