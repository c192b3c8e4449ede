namespace RecoverKV.Actors.State;

/// <summary>Lets the program that owns the process look at its heap, wherever work can fill it quickly: after each
/// message of a replica, and before each array of a state.</summary>
internal static class HeapCheck
{
    /// <summary>Runs on any thread. Null unless the heap is limited and the node has the process to itself.</summary>
    public static Action? Handler { get; set; }

    public static void Run() => Handler?.Invoke();
}
